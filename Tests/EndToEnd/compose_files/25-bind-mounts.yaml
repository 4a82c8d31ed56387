services:
  web:
    image: nginx
    volumes:
      - ./conf/site.conf:/etc/nginx/conf.d/default.conf:ro
      - ./html/:/usr/share/nginx/html:ro,z
      - {type: bind, source: ./app/../app/main.sh, target: /main.sh}
