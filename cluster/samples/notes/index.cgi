#!/bin/sh
# Lists the notes, and adds the one that a form posts. The file has one note a line, and is in the volume.
title=Notes
notes=/data/notes.txt

refuse() {
    printf 'Status: %s\r\nContent-Type: text/plain\r\n\r\n%s\n' "$1" "$2"
    exit
}

if [ "$REQUEST_METHOD" = POST ]; then
    length=${CONTENT_LENGTH:-0}
    [ "$length" -le 10000 ] || refuse "413 Content Too Large" "A form has at most 10000 bytes."
    form=$(head -c "$length" | tr '\n' ' ')
    note=$(httpd -d "$(printf '%s\n' "$form" | tr '&' '\n' | sed -n 's/^note=//p')" | tr '\r\n' '  ')
    [ -n "$note" ] && [ "$(printf %s "$form" | wc -c)" = "$length" ] || refuse "400 Bad Request" "Send a whole form, as by curl -d note=TEXT."
    printf '%s\n' "$note" >>$notes && sync $notes || refuse "507 Insufficient Storage" "The note was not saved."
    printf 'Status: 303 See Other\r\nLocation: /\r\n\r\n'
    exit
fi

printf 'Content-Type: text/html; charset=utf-8\r\n\r\n'
echo "<!doctype html><title>$title</title><h1>$title</h1>"
echo '<form method="post"><input name="note" aria-label="Note" maxlength="500" required> <button>Add</button></form>'
echo '<ul>'
[ ! -e $notes ] || sed 's/&/\&amp;/g; s/</\&lt;/g; s/.*/<li>&<\/li>/' $notes
echo '</ul>'
