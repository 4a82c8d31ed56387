services:
  app:
    image: "app:${TAG:-latest}"
    environment:
      A: ${UNSET:-one}
      B: ${UNSET:-two}
      C: ${UNSET-three}
      D: ${EMPTY:-four}
      E: ${EMPTY-five}
      F: ${UNSET:-${ALSO_UNSET:-${TAG}}}
      G: ${UNSET}
      H: "${UNSET:-{a}b}"
