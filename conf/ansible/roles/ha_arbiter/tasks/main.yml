- name: Check that each database host names its group
  ansible.builtin.fail:
    msg: ha_arbiter_group is not set (must be the name of this server's group)
  when: "'ha_arbiter_databases' in group_names and not ha_arbiter_group"

# On Debian, a host's own name resolves to a loopback address.
- name: Check that each host has an IP address
  ansible.builtin.fail:
    msg: "ha_arbiter_address: {{ ha_arbiter_address }} (must be an IP address; set it, or ansible_host)"
  when: ha_arbiter_address is not match('[0-9.]+$|[0-9A-Fa-f]*:[0-9A-Fa-f:]+$')

- name: Install the packages
  ansible.builtin.import_tasks: packages.yml

# All masters are asked, also with --limit. Otherwise the replacement of the first one would start a second arbiter cluster.
- name: Find the masters that are set up
  ansible.builtin.stat:
    path: /etc/ha-arbiter/ha-master.yaml
  loop: "{{ groups.ha_arbiter_masters }}"
  delegate_to: "{{ item }}"
  run_once: true
  ignore_unreachable: true
  register: ha_arbiter_master_files

- name: Choose the master that runs hactl
  ansible.builtin.set_fact:
    ha_arbiter_existing: "{{ existing }}"
    ha_arbiter_control: "{{ (existing + groups.ha_arbiter_masters) | first }}"
  vars:
    existing: "{{ ha_arbiter_master_files.results | selectattr('stat', 'defined') | selectattr('stat.exists') | map(attribute='item') | list }}"
  run_once: true

- name: Check that a new arbiter cluster is intended
  ansible.builtin.fail:
    msg: >-
      No reachable master is set up. A new arbiter cluster needs all of ha_arbiter_masters in the play, no --check, and no
      {{ ha_arbiter_credentials }}/ca.crt of an earlier one. If you have lost all masters, restore a backup instead.
  when:
    - not ha_arbiter_existing
    - ansible_check_mode or groups.ha_arbiter_masters | difference(ansible_play_batch) or (ha_arbiter_credentials ~ '/ca.crt') is file
  run_once: true

- name: Set up the masters
  ansible.builtin.import_tasks: masters.yml
  when: "'ha_arbiter_masters' in group_names"

- name: Apply the shared settings and add the users
  ansible.builtin.import_tasks: settings.yml
  delegate_to: "{{ ha_arbiter_control }}"
  run_once: true

- name: Join the database servers
  ansible.builtin.import_tasks: agents.yml
  vars:
    ha_arbiter_database_hosts: "{{ groups.ha_arbiter_databases | default([]) | intersect(ansible_play_batch) }}"
