- name: Set up this master
  vars:
    ha_arbiter_identity: >-
      {{ ['--name', ha_arbiter_name, '--address', ha_arbiter_address] + (['--site', ha_arbiter_site] if ha_arbiter_site else []) }}
    ha_arbiter_joining: >-
      {{ groups.ha_arbiter_masters | intersect(ansible_play_batch) | difference(ha_arbiter_existing + [ha_arbiter_control]) }}
  block:
    - name: Create the arbiter cluster
      ansible.builtin.command:
        argv: "{{ ['ha-master', 'init'] + ha_arbiter_identity + ha_arbiter_init_options }}"
      when: not ha_arbiter_existing and inventory_hostname == ha_arbiter_control

    - name: Keep the master running
      ansible.builtin.systemd:
        name: ha-master
        state: started
        enabled: true
      when: inventory_hostname in ha_arbiter_existing

    # Without a token, the command only compares the options and waits until the master votes.
    - name: Check the master's name, address and site
      ansible.builtin.command:
        argv: "{{ ['ha-master', 'join', 'localhost:7501'] + ha_arbiter_identity }}"
      when: inventory_hostname in ha_arbiter_existing
      changed_when: false

    - name: Join the arbiter cluster
      ansible.builtin.include_tasks: join-master.yml
      when: inventory_hostname in ha_arbiter_joining and not ansible_check_mode
