apiVersion: v2
name: quorleans-app
description: An Orleans web application whose pods store its data with Quorleans.
version: 0.11.0
# The hook preStop uses the action "sleep".
kubeVersion: ">=1.30.0-0"
