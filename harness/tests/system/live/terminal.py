"""Types into the shell of `schism up` through a pseudo-terminal."""

import os
import pty
import signal
import sys

process, terminal = pty.fork()
if process == 0:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGTSTP, signal.SIG_DFL)
    os.environ.update(SHELL="sh", PS1="prompt> ", ENV="")
    os.execv(sys.argv[1], ["schism", "up", "small.yaml"])


def enter(keys: str, expected: str) -> None:
    os.write(terminal, keys.encode())
    output = b""
    while expected.encode() not in output:
        output += os.read(terminal, 1)
        os.write(sys.stdout.fileno(), output[-1:])


signal.alarm(120)
JOB = "cat -n\nping\n"
enter("", "prompt> ")
enter(JOB, "1\tping")
enter("\x03", "prompt> ")
enter(JOB, "1\tping")
enter("\x1a", "Stopped")
enter("schism ctl kill n1\n", "kill-1: n1")
enter("exec sh -c 'exit 7'\n", "failed with exit code 7")
assert os.waitstatus_to_exitcode(os.waitpid(process, 0)[1]) == 7
