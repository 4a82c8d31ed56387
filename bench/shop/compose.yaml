# The application of bench/beside_docker.py. Both services run on the node that builds, as they do with Docker.
services:
  web:
    build: .
    ports: ["8080:8000"]
    x-megam: {requirements: {labels: {vm1: "yes"}}}
  sink:
    image: localhost/debian-python:12
    command: [python3, /sink.py]
    volumes: ["./sink.py:/sink.py:ro"]
    expose: ["9000"]
    stop_signal: SIGKILL
    x-megam: {requirements: {labels: {vm1: "yes"}}}
