services:
  db:
    image: postgres
    ports: ["127.0.0.1:5433:5432", "[::1]:5434:5435", {target: 5436, host_ip: 127.0.0.1}]
  web: {image: web}
