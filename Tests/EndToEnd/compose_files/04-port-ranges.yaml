services:
  media:
    image: media
    ports: ["7000-7002", "9100-9102:8100-8102/udp"]
    expose: ["6000-6001", 6005, 6006/udp]
  other: {image: other}
