# Written by 'ha-agent join', and removed by 'ha-agent leave'.
log.level: ''
server.backup-port: '7404'
