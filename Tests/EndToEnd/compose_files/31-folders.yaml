services:
  web:
    image: web
    volumes: ["./html:/www", "./missing/data:/data", ".:/app", "media:/media", "media:/again:ro", "/etc/localtime:/etc/localtime:ro"]
  worker:
    image: worker
    volumes:
      - media:/media:ro
      - ./missing/data/queue:/queue
      - /var/run/docker.sock:/var/run/docker.sock
      - {type: volume, source: media, target: /thumbs, volume: {subpath: thumbs}}
volumes:
  media:
