"""Runs each argument as a query on the Kuzu database in $DATA."""

import os
import sys

import kuzu

with kuzu.Database(os.environ["DATA"] + "/db", max_num_threads=1, max_db_size=2**28) as database:
    for query in sys.argv[1:]:
        kuzu.Connection(database).execute(query)
