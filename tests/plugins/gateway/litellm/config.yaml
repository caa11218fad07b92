# A team's proxy. Each value with "hush" in it is a secret.
model_list:
  - model_name: chat
    litellm_params: &west
      model: azure/blue
      api_base: http://127.0.0.1:9/west/
      api_key: os.environ/WEST_KEY
      api_version: 2024-10-21
      rpm: 300
    model_info:
      base_model: azure/gpt-4o
  - model_name: chat
    litellm_params:
      <<: *west
      api_base: http://127.0.0.1:9/east
      api_key: hush-1
      rpm: 100
    model_info: {base_model: gpt-4o}
  - model_name: spare
    litellm_params:
      model: openai/org/small
      api_base: http://me:hush-2@127.0.0.1:9/own
      extra_headers: {x-team: hush-3}
      extra_body: {top_k: 4, user_token: hush, label: hush-4}
      max_tokens: 77
      input_cost_per_token: 2e-6
      output_cost_per_token: 0.000004
  - model_name: "groq/*"
    litellm_params:
      model: "groq/*"
      api_base: http://127.0.0.1:9/groq
  - model_name: lost
    litellm_params:
      model: sagemaker/large
router_settings:
  fallbacks: [{chat: [lost, spare]}, {spare: [chat, groq/llama-3.1-8b-instant]}, {gpt-4: [spare]}]
  model_group_alias: {gpt-4: chat}
  redis_password: hush-5
  num_retries: 0
litellm_settings:
  max_budget: 50
  budget_duration: 30d
general_settings:
  master_key: hush-6
  sk-hush-7: true
