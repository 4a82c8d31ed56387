services:
  web:
    image: nginx
    configs:
      - {source: site, target: /etc/nginx/conf.d/site.conf}
      - motd
configs:
  site: {file: ./conf/site.conf}
  motd:
    content: |
      This is ${TAG}.
