version: "3.8"
name: blog
services:
  wordpress:
    image: wordpress:6
    restart: always
    ports: ["8080:80"]
    environment:
      WORDPRESS_DB_HOST: db:3306
      WORDPRESS_DB_USER: ${DB_USER}
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD}
    volumes: [site:/var/www/html]
    depends_on: [db]
  db:
    image: mariadb:11
    restart: unless-stopped
    environment:
      - MARIADB_USER=$DB_USER
      - MARIADB_PASSWORD=${DB_PASSWORD}
    volumes: [db_data:/var/lib/mysql/]
volumes:
  site:
  db_data: {driver: local}
