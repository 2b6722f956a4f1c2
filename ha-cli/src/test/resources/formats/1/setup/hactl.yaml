# Created by ha-master. You may edit it; docs/reference/configuration.md lists all keys.
tls-directory: /var/lib/ha-arbiter/master/tls
