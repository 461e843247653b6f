groups:
  - name: spanmq-bridge
    rules:
      - alert: BridgeUnhealthy
        expr: avg_over_time(spanmq_bridge_healthy[2m]) < 0.5
        annotations:
          summary: "Bridge {{ $labels.bridge }} is held up. /health names the cause."
      - alert: BridgeKeepsFailing
        expr: increase(spanmq_bridge_failures_total[10m]) > 4
      - alert: BridgeDivertedMessages
        expr: increase(spanmq_bridge_dead_letters_total[10m]) + increase(spanmq_bridge_lost_messages_total[10m]) > 0
      - alert: BridgeProcessDown
        expr: up{job="spanmq-bridge"} == 0
        for: 2m
