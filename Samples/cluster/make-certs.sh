#!/usr/bin/env bash
# Makes the certificates of a cluster with TLS. They go to certs beside this script, where "tls": {} in cluster.json expects them; CERTS=FOLDER names another folder.
#
#   make-certs.sh n1 n2 n3                 the cluster's authority, if there is none yet, and new certificates for these nodes and for "client"
#   make-certs.sh n4=kv4.example.com       a node with the names or addresses, separated by commas, that browsers know it by
#   make-certs.sh --client ann bob         further clients; ann.p12 is for ann's browser, without a password
#
# A machine needs ca.crt, and the .crt and .key of its node or client. Keep ca.key elsewhere: it can certify new nodes. A certificate that exists is made anew; processes take it without a
# restart. Certificates are valid for a year (DAYS=N).
set -euo pipefail
certs=${CERTS:-$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/certs}
days=${DAYS:-365}
[ $# -gt 0 ] || { sed -n '2,10s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; exit 2; }
umask 077
mkdir -p "$certs"
cd "$certs"

key() { openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key.new" 2>/dev/null; }

# make NAME USAGES [HOSTS]
# Nodes do not compare names, but browsers and Prometheus do. Every certificate has the name "quorleans" for Samples/prometheus.
make() {
  local host names=DNS:quorleans,DNS:localhost,IP:127.0.0.1,IP:::1 hosts=${3:-}
  for host in "$1" ${hosts//,/ }; do
    if [[ $host =~ ^[0-9]+(\.[0-9]+){3}$ || $host == *:* ]]; then names+=,IP:$host; else names+=,DNS:$host; fi
  done
  key "$1"
  openssl req -new -key "$1.key.new" -subj "/CN=$1" -out "$1.csr"
  openssl x509 -req -in "$1.csr" -CA ca.crt -CAkey ca.key -CAcreateserial -days "$days" -out "$1.crt.new" 2>/dev/null \
    -extfile <(printf 'basicConstraints=CA:FALSE\nkeyUsage=digitalSignature\nextendedKeyUsage=%s\nsubjectAltName=%s\n' "$2" "$names")
  rm "$1.csr"
  mv "$1.key.new" "$1.key"
  chmod 644 "$1.crt.new"
  mv "$1.crt.new" "$1.crt"
  echo "$certs/$1.crt"
}

client() {
  make "$1" clientAuth
  openssl pkcs12 -export -in "$1.crt" -inkey "$1.key" -out "$1.p12" -passout pass:
}

if [ ! -f ca.crt ]; then
  key ca
  mv ca.key.new ca.key
  openssl req -x509 -new -key ca.key -subj "/CN=Quorleans cluster" -days 3650 -out ca.crt -addext keyUsage=critical,keyCertSign,cRLSign
  chmod 644 ca.crt
  echo "$certs/ca.crt"
fi

if [ "$1" = --client ]; then
  shift
  for name in "$@"; do client "$name"; done
  exit
fi

# A node is server and client. A client's certificate does not open the ports between nodes.
for node in "$@"; do
  name=${node%%=*}
  if [ "$name" = "$node" ]; then make "$name" serverAuth,clientAuth; else make "$name" serverAuth,clientAuth "${node#*=}"; fi
done
client client
