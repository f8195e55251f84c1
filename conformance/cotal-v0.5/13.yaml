section: "13"
title: "Endpoint control surface (v0.4)"
