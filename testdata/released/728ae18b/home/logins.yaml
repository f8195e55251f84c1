logins: main
contract: shop
issuers:
  site:
    bearers:
    - {name: alice, sha256: "3ef75fbc77f88ebe089e4246a7d58914c1aad51f5b31161e0e045c509a8b0db0"}
rules:
- id: CUSTOMER
  issuer: site
  when: {sub: {is: present}}
  profile: writer
  params: {user: "{sub}"}
