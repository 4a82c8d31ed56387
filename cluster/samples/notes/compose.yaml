# A page of notes. Its image is built from Debian's BusyBox, so it needs no registry.
name: notes
services:
  web:
    build: .
    restart: always
    init: true
    ports: ["8000"]
    volumes: [data:/data]
    x-megam:
      routes: [{host: notes.localhost, tls: "off"}]
volumes:
  data:
