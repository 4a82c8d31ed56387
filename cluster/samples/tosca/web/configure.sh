#!/bin/bash -eu
printf '%s from %s on %s\n' "$GREETING" "$MEGAM_INSTANCE" "$MEGAM_NODE" >app/page.txt
