# Credentials whose sizes and bytes are fixed. A profile that is not named here gets one with the longest names.
epoch: "2026-01-01"

credentials:
- name: holder                      # every verb on every lane
  profile: holder
  params:
    stream: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
    generation: "1"
    terms: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
    verbs: [append, consume, acknowledge, replay, group-admin, lane-admin, stream-admin]
    lanes: [any]
    groups: any
  cite: "§7"
- name: holder-14-lanes             # near the gate, so it sets the floor of max_control_line
  like: holder
  params:
    lanes: [{exact: {id: "0"}}, {exact: {id: "1"}}, {exact: {id: "2"}}, {exact: {id: "3"}}, {exact: {id: "4"}},
            {exact: {id: "5"}}, {exact: {id: "6"}}, {exact: {id: "7"}}, {exact: {id: "8"}}, {exact: {id: "9"}},
            {exact: {id: "10"}}, {exact: {id: "11"}}, {exact: {id: "12"}}, {exact: {id: "13"}}]
- name: holder-20-lanes             # too large for one credential
  like: holder
  params:
    lanes: [{exact: {id: "0"}}, {exact: {id: "1"}}, {exact: {id: "2"}}, {exact: {id: "3"}}, {exact: {id: "4"}},
            {exact: {id: "5"}}, {exact: {id: "6"}}, {exact: {id: "7"}}, {exact: {id: "8"}}, {exact: {id: "9"}},
            {exact: {id: "10"}}, {exact: {id: "11"}}, {exact: {id: "12"}}, {exact: {id: "13"}}, {exact: {id: "14"}},
            {exact: {id: "15"}}, {exact: {id: "16"}}, {exact: {id: "17"}}, {exact: {id: "18"}}, {exact: {id: "19"}}]
  expect: refused
