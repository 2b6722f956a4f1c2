- name: Apply the shared settings
  ansible.builtin.command:
    cmd: hactl config apply /dev/stdin --reason Ansible {{ '--dry-run' if ansible_check_mode else '' }}
    stdin: "{{ ha_arbiter_settings | to_json }}"
  when: ha_arbiter_settings is mapping
  register: ha_arbiter_applied
  check_mode: false
  changed_when: ha_arbiter_applied.stdout != 'unchanged'

- name: Read the users
  ansible.builtin.command: hactl --output json config show
  register: ha_arbiter_config
  check_mode: false
  changed_when: false

- name: Check the users' roles
  ansible.builtin.fail:
    msg: "{{ item.key }} has the role {{ users[item.key] }}. To replace the role and the token, run 'hactl user remove {{ item.key }}' first."
  vars:
    users: "{{ (ha_arbiter_config.stdout | from_json).users }}"
  loop: "{{ ha_arbiter_users | dict2items }}"
  when: users.get(item.key, item.value) != item.value

- name: Create the directory for credentials
  ansible.builtin.file:
    path: "{{ ha_arbiter_credentials }}"
    state: directory
    mode: "0700"
  delegate_to: localhost
  become: false

- name: Fetch the CA's certificate
  ansible.builtin.fetch:
    src: /var/lib/ha-arbiter/master/tls/ca.crt
    dest: "{{ ha_arbiter_credentials }}/ca.crt"
    flat: true

- name: Add the missing users
  ansible.builtin.command:
    argv: [hactl, user, add, "{{ item.key }}", --role, "{{ item.value }}", --reason, Ansible]
  loop: "{{ ha_arbiter_users | dict2items | rejectattr('key', 'in', (ha_arbiter_config.stdout | from_json).users) | list }}"
  register: ha_arbiter_added
  failed_when: false
  no_log: true

- name: Save their tokens
  ansible.builtin.copy:
    content: "{{ item.stdout }}\n"
    dest: "{{ ha_arbiter_credentials }}/{{ item.item.key }}.token"
    mode: "0600"
  loop: "{{ ha_arbiter_added.results | default([]) }}"
  when: not ansible_check_mode and item.rc == 0
  delegate_to: localhost
  become: false
  no_log: true

- name: Report users that could not be added
  ansible.builtin.fail:
    msg: "{{ errors | join('; ') }}"
  vars:
    errors: "{{ ha_arbiter_added.results | default([]) | selectattr('rc', 'defined') | selectattr('rc') | map(attribute='stderr') | list }}"
  when: errors | length > 0
