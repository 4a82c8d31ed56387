# shellcheck shell=bash
# Functions for the other scripts. They run in the instance's directory, and keep all of nginx below ./nginx.
PATH=$PATH:/usr/sbin

# Writes the configuration for the present backends, under a new number.
write_configuration() {
    edition=$(date +%s%N)
    cat >nginx/nginx.conf <<END
pid nginx.pid;
error_log stderr;
events {}
http {
    access_log off;
    $(for kind in client_body proxy fastcgi uwsgi scgi; do echo "${kind}_temp_path temporary;"; done)
    upstream app {
        server 127.0.0.1:1 down;  # nginx refuses an empty list
        include backends/*;
    }
    server {
        listen $ADDRESS:$PORT;
        location = /edition { return 200 $edition; }
        location / { proxy_pass http://app; proxy_buffering off; }
    }
}
END
}

# Waits until nginx serves that configuration.
await_configuration() {
    until (exec 3<>"/dev/tcp/$ADDRESS/$PORT" && printf 'GET /edition HTTP/1.0\r\n\r\n' >&3 && grep -q "$edition" <&3); do
        kill -0 "$(cat nginx/nginx.pid)"
        sleep 0.1
    done
}

reload() {
    write_configuration
    kill -HUP "$(cat nginx/nginx.pid)"
    await_configuration
}
