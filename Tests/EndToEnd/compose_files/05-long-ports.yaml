services:
  web:
    image: web
    ports:
      - {name: http, target: 80, published: 8080, mode: host, app_protocol: http}
      - {target: 443, published: "8443", protocol: tcp}
      - {target: 514, protocol: udp}
