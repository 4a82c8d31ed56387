services:
  web:
    build: ./app
    image: shop
  worker:
    build:
      context: app
      dockerfile: worker.Dockerfile
      target: final
      args: [VERSION=$TAG, COLOUR, UNSET]
  beat: {image: shop, command: beat}
