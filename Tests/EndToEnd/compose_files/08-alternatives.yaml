services:
  app:
    image: app
    environment:
      A: ${TAG:+tagged}
      B: ${EMPTY:+no}
      C: ${EMPTY+yes}
      D: ${UNSET+no}
      E: ${TAG:?give a tag}
      F: ${EMPTY?may be empty}
