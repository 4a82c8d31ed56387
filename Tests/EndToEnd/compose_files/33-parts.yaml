include: [parts/cache.yaml]
services:
  web:
    extends: {file: parts/base.yaml, service: base}
    environment: {MODE: web}
    ports: ["8001:8001"]
    volumes: ["./html:/etc/app:ro"]
    depends_on: [cache]
  worker:
    extends: web
    command: [work]
    ports: !reset []
