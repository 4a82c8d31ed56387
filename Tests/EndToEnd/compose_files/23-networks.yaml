services:
  proxy: {image: proxy, networks: [front]}
  web:
    image: app
    networks:
      front: {aliases: [app, app.internal]}
      back:
  db: {image: postgres, networks: [back]}
  agent: {image: agent, network_mode: host}
networks:
  front: {driver: bridge}
  back:
