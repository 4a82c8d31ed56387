#!/bin/sh
# Lists the notes, and adds the one that a form posts. The file has one note a line, and is in the volume.
title=Notes
notes=/data/notes.txt

if [ "$REQUEST_METHOD" = POST ]; then
    if ! [ "${CONTENT_LENGTH:-0}" -le 10000 ]; then
        printf 'Status: 413 Content Too Large\r\nContent-Type: text/plain\r\n\r\nA form has at most 10000 bytes.\n'
        exit
    fi
    field=$(head -c "${CONTENT_LENGTH:-0}" | tr '&' '\n' | sed -n 's/^note=//p')
    note=$(httpd -d "$field" | tr '\r\n' '  ')
    if [ -n "$note" ] && ! { printf '%s\n' "$note" >>$notes && sync $notes; }; then
        printf 'Status: 507 Insufficient Storage\r\nContent-Type: text/plain\r\n\r\nThe note was not saved.\n'
        exit
    fi
    printf 'Status: 303 See Other\r\nLocation: /\r\n\r\n'
    exit
fi

printf 'Content-Type: text/html; charset=utf-8\r\n\r\n'
echo "<!doctype html><title>$title</title><h1>$title</h1>"
echo '<form method="post"><input name="note" aria-label="Note" maxlength="500" required> <button>Add</button></form>'
echo '<ul>'
[ ! -e $notes ] || sed 's/&/\&amp;/g; s/</\&lt;/g; s/.*/<li>&<\/li>/' $notes
echo '</ul>'
