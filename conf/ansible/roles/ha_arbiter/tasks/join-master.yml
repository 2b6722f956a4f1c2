- name: Create a token for this master
  ansible.builtin.command: hactl --output json token create --master --uses 1 --reason Ansible
  delegate_to: "{{ ha_arbiter_control }}"
  register: ha_arbiter_master_token
  no_log: true

- name: Use the token
  vars:
    token: "{{ ha_arbiter_master_token.stdout | from_json }}"
  block:
    # A file, because Ansible logs a command's arguments and input on the host.
    - name: Copy the master's token
      ansible.builtin.copy:
        content: "{{ token.token }}"
        dest: /run/ha-master.token
        mode: "0600"
      no_log: true

    - name: Join the master
      ansible.builtin.command:
        argv: "{{ ['ha-master', 'join', token.joinAddress, '--token-file', '/run/ha-master.token'] + ha_arbiter_identity }}"
      throttle: 1

  always:
    - name: Delete the master's token
      ansible.builtin.file:
        path: /run/ha-master.token
        state: absent

    - name: Revoke the master's token
      ansible.builtin.command: hactl token revoke {{ token.id }} --reason Ansible
      delegate_to: "{{ ha_arbiter_control }}"
