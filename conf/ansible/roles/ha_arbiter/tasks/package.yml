- name: Copy ha-arbiter-{{ ha_arbiter_package }}
  ansible.builtin.copy:
    src: "{{ found | first if found | length == 1 else undef(pattern ~ ' matches ' ~ found | length ~ ' files (must be one)') }}"
    dest: /var/cache/apt/archives/ha-arbiter-{{ ha_arbiter_package }}.deb
    mode: "0644"
  vars:
    pattern: "{{ ha_arbiter_packages }}/ha-arbiter-{{ ha_arbiter_package }}_*.deb"
    found: "{{ query('ansible.builtin.fileglob', pattern) }}"

- name: Install with its dependencies
  when: not ansible_check_mode
  block:
    - name: Install ha-arbiter-{{ ha_arbiter_package }}
      ansible.builtin.apt:
        deb: /var/cache/apt/archives/ha-arbiter-{{ ha_arbiter_package }}.deb

  rescue:
    - name: Update the package lists, which may be too old for Java
      ansible.builtin.apt:
        update_cache: true

    - name: Retry the installation
      ansible.builtin.apt:
        deb: /var/cache/apt/archives/ha-arbiter-{{ ha_arbiter_package }}.deb
