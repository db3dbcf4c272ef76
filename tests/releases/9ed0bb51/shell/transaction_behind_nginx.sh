#!/bin/sh
# Sends a transaction of 2.6 MB through nginx, which by default refuses a request above 1 MiB.
PATH=$PATH:/usr/sbin
folder=$PWD/input
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
cat >"$folder/nginx.conf" <<CONFIGURATION
daemon off; master_process off; pid $folder/pid; events {}
http {
  access_log off;
  client_body_temp_path $folder/body; proxy_temp_path $folder/proxy;
  fastcgi_temp_path $folder/fastcgi; uwsgi_temp_path $folder/uwsgi; scgi_temp_path $folder/scgi;
  server { listen 127.0.0.1:$port; location / { proxy_pass http://$NODE; } }
}
CONFIGURATION
nginx -e "$folder/error.log" -c "$folder/nginx.conf" >/dev/null 2>&1 &
proxy=$!
trap 'kill "$proxy"' EXIT
until [ -e "$folder/pid" ]; do sleep 0.1; done

lockstep "$NODE" -e 'CREATE TABLE lines(line TEXT)'
{
  echo 'BEGIN;'
  seq -f "INSERT INTO lines VALUES ('%0100.0f');" 20000
  echo 'COMMIT;'
} | lockstep -b "127.0.0.1:$port" || exit
lockstep -m csv "$NODE" -e 'SELECT count(*), count(DISTINCT line) FROM lines; DROP TABLE lines'
