package shop.keep_test

import data.shop.keep

test_open if count(keep.findings) == 1 with input.contract.stores as [{"id": "A", "config": {}}]
