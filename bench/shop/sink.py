"""Reads each connection to its end, and answers with the number of bytes."""

import socket

if __name__ == "__main__":
    listener = socket.create_server(("", 9000))
    buffer = bytearray(1 << 20)
    while True:
        with listener.accept()[0] as sender:
            total = 0
            while count := sender.recv_into(buffer):
                total += count
            sender.sendall(str(total).encode())
