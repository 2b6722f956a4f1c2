# Never an upgrade, which must restart one host at a time (docs/how-to/install.md#upgrading).
- name: List the installed packages
  ansible.builtin.command: dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' 'ha-arbiter-*'
  register: ha_arbiter_installed
  check_mode: false
  changed_when: false
  failed_when: ha_arbiter_installed.rc > 1

- name: Install the missing packages
  ansible.builtin.include_tasks: package.yml
  loop: "{{ ['master', 'cli'] * ('ha_arbiter_masters' in group_names) + ['agent'] * ('ha_arbiter_databases' in group_names) }}"
  loop_control:
    loop_var: ha_arbiter_package
  when: "'installed ha-arbiter-' ~ ha_arbiter_package not in ha_arbiter_installed.stdout_lines"
