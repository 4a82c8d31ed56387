services:
  app:
    image: app
    volumes:
      - data:/data:rw
      - cache:/cache:nocopy
      - /app/node_modules
      - {type: volume, source: logs, target: /var/log, volume: {nocopy: true}}
volumes: {data: , cache: {}, logs: {name: app-logs}, unused: }
