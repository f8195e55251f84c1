#!/bin/sh
# cotalctl serve --creds dice.creds -- ./dice.sh
# The command is $1, its arguments are on standard input, and what is printed is the answer.
sides=$(sed -n 's/.*"sides": *\([1-9][0-9]\{0,3\}\) *[,}].*/\1/p')
random=$(od -An -N4 -tu4 /dev/urandom)
echo "{\"rolled\": $((random % ${sides:-6} + 1))}"
