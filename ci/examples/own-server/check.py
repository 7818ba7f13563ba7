"""The checker of custom.yaml: a get that begins after an acknowledged put finds a document."""

import json
import sys

put_line: dict[str, int] = {}  # by key
must_see: dict[int, int | None] = {}  # by process
anomalies = []
for line, event in enumerate(map(json.loads, sys.stdin), start=1):
    step, process = (event["f"], event["type"]), event["process"]
    if step == ("put-document", "ok"):
        put_line[event["key"]] = line
    elif step == ("get", "invoke"):
        must_see[process] = put_line.get(event["key"])
    elif step == ("get", "ok") and must_see[process] and "value" not in event:
        anomalies.append(
            {
                "name": "missing document",
                "because": "The get began after the put had ended, and found nothing.",
                "lines": [must_see[process], line],
            }
        )

verdict = "invalid" if anomalies else "valid"
summary = f"{len(anomalies)} gets missed a document"
print(json.dumps({"verdict": verdict, "summary": summary, "anomalies": anomalies[:10]}))
