# Sets up the masters and the database hosts of inventory.yml (docs/how-to/ansible.md):
#   ansible-playbook -i inventory.yml site.yml
- name: Set up HA Arbiter
  hosts: ha_arbiter_masters:ha_arbiter_databases
  become: true
  gather_facts: false
  roles: [ha_arbiter]
