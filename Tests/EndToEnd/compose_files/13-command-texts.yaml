services:
  quotes: {image: app, command: 'echo "a  b" ''c d'' e\ f "" g"h"i "x\ny"'}
  split: {image: app, command: "run ${FLAGS} '${FLAGS}' ${EMPTY} --user=${DB_USER} a#b"}
  folded:
    image: app
    command: >
      sh -c "migrate &&
             serve --port 80 > /dev/null"
