section: "1"
title: "Scope and terminology"
