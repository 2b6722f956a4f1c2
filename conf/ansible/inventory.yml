# A sample. roles/ha_arbiter/defaults/main.yml describes every variable.
all:
  vars:
    ha_arbiter_settings:
      dns: {zone: db.example}
    ha_arbiter_users: {alice: admin, prometheus: viewer}
    ha_arbiter_adopt: true
    ha_arbiter_policies:
      groups:
        orders: {priority: 1}
  children:
    ha_arbiter_masters:
      hosts:
        m-1: {ansible_host: 10.0.1.11}
        m-2: {ansible_host: 10.0.1.12}
        m-3: {ansible_host: 10.0.1.13}
    ha_arbiter_databases:
      hosts:
        db-1: {ansible_host: 10.0.1.21, ha_arbiter_group: orders}
        db-2: {ansible_host: 10.0.1.22, ha_arbiter_group: orders}
        db-3: {ansible_host: 10.0.1.23, ha_arbiter_group: orders}
