- name: Find out whether the server has joined
  ansible.builtin.stat:
    path: /etc/ha-arbiter/agent-{{ ha_arbiter_group }}.yaml
  register: ha_arbiter_agent_file
  when: "'ha_arbiter_databases' in group_names"

# The tasks that run once cannot read the role's defaults of other hosts.
- name: Describe the server
  ansible.builtin.set_fact:
    ha_arbiter_member: "{{ ha_arbiter_group }} {{ ha_arbiter_name }} {{ ha_arbiter_address }}"
    ha_arbiter_is_new: "{{ not ha_arbiter_agent_file.stat.exists }}"
  when: "'ha_arbiter_databases' in group_names"

- name: List the new servers
  ansible.builtin.set_fact:
    ha_arbiter_new: "{{ ha_arbiter_database_hosts | map('extract', hostvars) | selectattr('ha_arbiter_is_new') | map(attribute='inventory_hostname') | list }}"
  run_once: true

- name: Create one token for all new servers
  ansible.builtin.command: hactl --output json token create '*' --uses {{ ha_arbiter_new | length }} --ttl 24h --reason Ansible
  when: ha_arbiter_new | length > 0
  delegate_to: "{{ ha_arbiter_control }}"
  run_once: true
  register: ha_arbiter_fleet_token
  no_log: true

- name: Join the server, or apply its options
  when: "'ha_arbiter_databases' in group_names and not (ha_arbiter_is_new and ansible_check_mode)"
  vars:
    token: "{{ ha_arbiter_fleet_token.stdout | from_json }}"
  block:
    # A file, because Ansible logs a command's arguments and input on the host.
    - name: Copy the token
      ansible.builtin.copy:
        content: "{{ token.token }}"
        dest: /run/ha-agent.token
        mode: "0600"
      when: ha_arbiter_is_new
      no_log: true

    - name: Run ha-agent join
      ansible.builtin.command:
        cmd: >-
          ha-agent join --group {{ ha_arbiter_group | quote }} --member {{ ha_arbiter_name | quote }} --address {{ ha_arbiter_address | quote }}
          --site {{ ha_arbiter_site | default('default', true) | quote }} --no-wait --prune
          {% if ha_arbiter_is_new %}{{ token.joinAddress }} --token-file /run/ha-agent.token{% endif %}
          {% for key, value in ha_arbiter_agent_settings.items() %}
          --set {{ (key ~ '=' ~ (value if value is string else value | to_json)) | quote }}
          {% endfor %}
          {{ ha_arbiter_join_options | map('quote') | join(' ') }} {{ '--dry-run' if ansible_check_mode else '' }}
      register: ha_arbiter_join
      check_mode: false
      changed_when: ha_arbiter_join.rc == 0 and not ha_arbiter_join.stdout.startswith('Unchanged')
      # Reported after the revocation, which would not run if no host were left.
      failed_when: false

  always:
    - name: Delete the token
      ansible.builtin.file:
        path: /run/ha-agent.token
        state: absent
      when: ha_arbiter_is_new

- name: Revoke the token
  ansible.builtin.command: hactl token revoke {{ (ha_arbiter_fleet_token.stdout | from_json).id }} --reason Ansible
  when: ha_arbiter_new | length > 0 and not ansible_check_mode
  delegate_to: "{{ ha_arbiter_control }}"
  run_once: true

- name: Report a failed join
  ansible.builtin.fail:
    msg: "{{ ha_arbiter_join.stderr | default(ha_arbiter_join.msg, true) }}"
  when: ha_arbiter_join.rc | default(0) != 0

- name: Accept, adopt and configure the groups
  when: ha_arbiter_members | length > 0
  vars:
    ha_arbiter_members: "{{ ha_arbiter_database_hosts | map('extract', hostvars, 'ha_arbiter_member') | list }}"
    # An adoption would leave out a host that has failed, is rejected, or is not in this run.
    ha_arbiter_incomplete: >-
      {{ groups.ha_arbiter_databases | difference(ansible_play_batch) | map('extract', hostvars) | map(attribute='ha_arbiter_group', default='') | list
         + (ha_arbiter_accepted.stdout | default('{}', true) | from_json).rejected | default([]) | map('regex_replace', '/.*', '') | list }}
    ha_arbiter_complete: "{{ ha_arbiter_members | map('regex_replace', ' .*', '') | unique | difference(ha_arbiter_incomplete) }}"
  delegate_to: "{{ ha_arbiter_control }}"
  run_once: true
  block:
    # Exit code 1 is a rejection. Those are reported last, so that one group does not block the others.
    - name: Accept the servers at their addresses
      ansible.builtin.command:
        cmd: hactl --output json member accept --file /dev/stdin --reason Ansible
        stdin: "{{ ha_arbiter_members | join(newline) }}"
      vars:
        newline: "\n"
      register: ha_arbiter_accepted
      changed_when: ha_arbiter_accepted.rc <= 1 and (ha_arbiter_accepted.stdout | from_json).accepted | default([]) | length > 0
      failed_when: ha_arbiter_accepted.rc > 1

    - name: List the groups
      ansible.builtin.command: hactl --output json group list
      register: ha_arbiter_groups
      check_mode: false
      changed_when: false

    # A rejection changes nothing, and ends when the new agents have reported. Until the first has, the group is unknown (5).
    - name: Adopt the new groups
      ansible.builtin.command: hactl adopt --yes --reason Ansible {{ item | quote }}
      loop: "{{ ha_arbiter_complete | difference((ha_arbiter_groups.stdout | from_json).groups | rejectattr('state', 'in', ['observed', 'not-adopted']) | map(attribute='name') | list) }}"
      when: ha_arbiter_adopt | bool
      register: ha_arbiter_adoption
      until: ansible_check_mode or ha_arbiter_adoption.rc not in [1, 5]
      retries: 12
      delay: 5
      ignore_errors: true

    - name: Apply the policies
      ansible.builtin.command:
        cmd: hactl group apply --file /dev/stdin --reason Ansible {{ '--dry-run' if ansible_check_mode else '' }}
        stdin: "{{ ha_arbiter_policies | combine({'groups': in_this_run}) | to_json }}"
      vars:
        in_this_run: "{{ ha_arbiter_policies.groups | dict2items | rejectattr('key', 'in', ha_arbiter_incomplete) | list | items2dict }}"
      when: ha_arbiter_policies is mapping and in_this_run | length > 0
      register: ha_arbiter_policy
      check_mode: false
      changed_when: "'group(s): 0 ' not in ha_arbiter_policy.stdout"
      failed_when: ha_arbiter_policy.rc > 1

    - name: Report what was rejected
      ansible.builtin.fail:
        msg: "{{ item.stdout_lines[-20:] + item.stderr_lines }}"
      loop: "{{ ([ha_arbiter_accepted, ha_arbiter_policy] + ha_arbiter_adoption.results | default([])) | selectattr('rc', 'defined') | selectattr('rc') | list }}"
      loop_control:
        label: "{{ item.cmd[:5] | join(' ') }}"
