name: my_shop
services:
  Web_1:
    image: app
    container_name: shop-web
    links: ["data.base:db", cache]
  data.base: {image: postgres, hostname: primary}
  cache: {image: redis}
