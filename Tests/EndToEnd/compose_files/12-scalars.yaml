services:
  app:
    image: app
    environment:
      PORT: 8080
      DEBUG: true
      ANSWER: yes
      QUOTED: "010"
      OCTAL: 010
      VERSION: 1.10
      BLANK: ""
      WORD: "null"
      EQUALS: a=b=c
      dotted.name: "ünï: #x"
      BLOCK: |
        first
        second
