logins: portal
contract: portal.yaml
issuers:
  site:
    bearers:
    - {name: alice, sha256: "3ef75fbc77f88ebe089e4246a7d58914c1aad51f5b31161e0e045c509a8b0db0"}
    - {name: bob, sha256: "bc89a72915c128bab212f378b300b5144750700cb41259d762a67f14ed297279"}
rules:
- id: CUSTOMER
  issuer: site
  when: {sub: {is: present}}
  profile: web
  params: {user: "{sub}"}
