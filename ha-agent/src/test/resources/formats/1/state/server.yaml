# Written by 'ha-agent join', and removed by 'ha-agent leave'.
account-prefix: ha
config-target: |-
  /etc/mysql/my.cnf
  mysqld
data-directory: /var/lib/mysql
engine: mysql
port: 3306
unit: mysql.service
user: mysql
