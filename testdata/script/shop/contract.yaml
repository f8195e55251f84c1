# A small contract with a guard of each kind. Scripts copy and edit it, and expect its line numbers.
contract: shop
base: true
subjects: {P: "shop.{space}"}
broker:
  floor: "2.12"
grammars:
  user: {token: "[a-z]+", max: 16}
topologies:
  flat: {default: true, accounts: [front], place: {"*": front}}
  deep: {accounts: [front, back], place: {"*": front}}
