contract: shop
base: true

subjects:
  P: "shop_{space}"

grammars:
  user: {token: "[a-z0-9]{1,32}", hint: "lower-case letters and digits"}
