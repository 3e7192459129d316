"""slowdns.py ADDRESS PORT SECONDS: a name server that forwards to another port, and answers late."""

import socket
import socketserver
import sys
import time


class Forwarder(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        query, listener = self.request
        time.sleep(float(sys.argv[3]))
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as upstream:
            upstream.settimeout(5)
            upstream.sendto(query, (sys.argv[1], int(sys.argv[2])))
            listener.sendto(upstream.recv(65535), self.client_address)


socketserver.ThreadingUDPServer((sys.argv[1], 53), Forwarder).serve_forever()
