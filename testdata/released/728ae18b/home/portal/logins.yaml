logins: portal
contract: portal.yaml
reader: login-reader
issuers:
  site:
    bearers:
    - {name: alice, sha256: "3ef75fbc77f88ebe089e4246a7d58914c1aad51f5b31161e0e045c509a8b0db0"}
    - {name: carol, sha256: "f9bfb05cca22dc8e00e846ddf7c18d325453fb4cd6e00098ad7770afc6a0ce98"}
  partner:
    bearers:
    - {name: bob, sha256: "bc89a72915c128bab212f378b300b5144750700cb41259d762a67f14ed297279"}
rules:
- id: CUSTOMER
  issuer: site
  when: {sub: {is: present}}
  profile: web
  params: {user: "{sub}"}
  must:
  - {resource: logins, key: "user.{sub}", where: {state: active}}
- id: GUEST
  issuer: partner
  when: {sub: {is: present}}
  profile: guest
  params: {user: "{sub}"}
