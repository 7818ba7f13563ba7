"""A server that speaks enough RESP for a benchmark, and computes so many hashes for each request."""
import hashlib, socketserver, sys

ip, port, hashes = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
values = {b"replication": b"role:master\r\nmaster_repl_offset:0"}  # the reply to INFO


class Connection(socketserver.StreamRequestHandler):
    def word(self):
        return self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2]

    def handle(self):
        for line in self.rfile:
            command, key, *value = [self.word() for _ in range(int(line[1:]))]
            hashlib.pbkdf2_hmac("sha256", key, b"", hashes)
            if command == b"SET":
                values[key] = value[0]
                self.wfile.write(b"+OK\r\n")
            else:
                self.wfile.write(b"$%d\r\n%s\r\n" % (len(values[key]), values[key]))


socketserver.ThreadingTCPServer((ip, port), Connection).serve_forever()
