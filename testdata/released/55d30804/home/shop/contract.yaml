# What the other files of this contract refer to. Check it with: cotalctl matrix check DIR

contract: shop
base: true                        # adds inboxes, the profiles that cotalctl itself works as, and the risks that the broker always leaves

subjects:
  P: "shop_{space}"      # {P} in a template; {space} is the name of the space

grammars:                         # the shape of every token that a caller may choose
  user: {token: "[a-z0-9]{1,32}", hint: "lower-case letters and digits"}
  topic:
    dotted: "[a-z0-9-]+"          # several tokens
    max: 64
    wildcards: {star: inner-only, tail: true}
