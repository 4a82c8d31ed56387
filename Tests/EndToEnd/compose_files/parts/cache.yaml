services:
  cache:
    image: cache
    volumes: ["./state:/state"]
