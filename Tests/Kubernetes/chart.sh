#!/usr/bin/env bash
# Renders the template's chart with all its parts, and checks that wrong values are refused. It needs helm, but no cluster.
set -euo pipefail
chart=$(dirname "$0")/../../Packages/Templates/quorleans-app/chart
render() { helm template shop "$chart" --kube-version 1.34.0 --set image=shop:1,newStore=false --set "$1" 2>&1; }
# has VALUES TEXT
has() { output=$(render "$1") && grep -qF -e "$2" <<< "$output" || { echo "$1 should give $2: $output"; exit 1; }; }
refuses() { ! output=$(render "$1") && grep -qF -e "$2" <<< "$output" || { echo "$1 should be refused with $2: $output"; exit 1; }; }

has replicas=3 'MayCreateStore", value: "false"'
has newStore=true 'MayCreateStore", value: "true"'
has stopWaitSeconds=3725 'StopWait", value: "01:02:05"'
has stopWaitSeconds=3725 'terminationGracePeriodSeconds: 3790'
has env.Budget=12345678901 'value: "12345678901"'
has compute.enabled=true,compute.autoscaling.enabled=true HorizontalPodAutoscaler
has podMonitor.enabled=true 'kind: PodMonitor'
has stickySessions=true 'sessionAffinity: ClientIP'
has spread.zones=required DoNotSchedule
has 'networkPolicy.clients[0].podSelector.matchLabels.app=billing' '"billing"'
has restore.at=latest,archive.url=s3://a/b 'replicas: 0'
has recover.survivors.shop-0=n1,recover.survivors.shop-3=n5 '--node n5 --keep-survivors n1,n5'
has env=null,envFrom=null,podLabels=null,archive.secretName=a,recover.survivors.shop-0=n1 'kind: Job'
refuses replicas=2 replicas
refuses resources=null resources
refuses restore.at=noon,archive.url=s3://a/b restore
refuses recover.survivors.shop-0=n1,recover.survivors.shop-1=n1 'two pods'
refuses env.Orleans__Quorleans__StopWait=00:20:00 stopWaitSeconds
refuses replica=5 replica
refuses image=shop image
refuses image=shop:latest 'any restart'
refuses newStore=null newStore=true
refuses storage.size=10 size
refuses archive.url=/data/archive url
refuses restore.at=latest archive.url
refuses recover.survivors.n1=n1 'no storing pod'
refuses compute.autoscaling.enabled=true compute.enabled
echo "The chart renders, and refuses wrong values."
