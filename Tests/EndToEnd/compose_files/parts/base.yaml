services:
  base:
    build: ../app
    command: [serve, --all]
    environment: [MODE=base, LEVEL=3]
    ports: ["8000:8000"]
    volumes: ["../conf:/etc/app:ro", "./cache.yaml:/etc/cache.yaml:ro"]
