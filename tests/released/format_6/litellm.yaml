model_list:
  - model_name: chat
    litellm_params: {model: openai/chat, api_base: "http://127.0.0.1:9/v1", api_key: none}
