- name: Copy ha-arbiter-{{ ha_arbiter_package }}
  ansible.builtin.copy:
    src: "{{ found | first if found | length == 1 else undef(pattern ~ ' matches ' ~ found | length ~ ' files (must be one)') }}"
    dest: /var/cache/apt/archives/ha-arbiter-{{ ha_arbiter_package }}.deb
    mode: "0644"
  vars:
    pattern: "{{ ha_arbiter_packages }}/ha-arbiter-{{ ha_arbiter_package }}_*.deb"
    found: "{{ query('ansible.builtin.fileglob', pattern) }}"

- name: Install ha-arbiter-{{ ha_arbiter_package }}
  ansible.builtin.apt:
    deb: /var/cache/apt/archives/ha-arbiter-{{ ha_arbiter_package }}.deb
  when: not ansible_check_mode
