services:
  web:
    environment: [LEVEL=1, EXTRA=yes]
    ports: !override ["80:8000"]
    restart: always
    depends_on: {cache: {condition: service_healthy}}
  cache:
    image: cache:2
    volumes: ["./html:/state:ro"]
  backup:
    image: backup
